contact_links:
- name: Report a vulnerability
  url: https://github.com/messaginginbox/operator/blob/main/SECURITY.md
  about: Report it privately, as the security policy describes.
