namespace: shop
resources: [../../../../config/namespaced]
components: [../../../../config/namespaced/monitoring]
transformers: [../../../../config/namespaced/own-leader]
