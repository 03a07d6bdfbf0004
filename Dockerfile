# Cross-compile on the build platform to avoid emulation.
FROM --platform=$BUILDPLATFORM golang:1.26 AS build
WORKDIR /source
COPY go.mod go.sum ./
RUN go mod download
COPY Makefile main.go ./
COPY api api
COPY config/crd config/crd
COPY controllers controllers
COPY internal internal
ARG TARGETARCH
ARG VERSION=unknown REVISION=unknown
RUN make bin/image/$TARGETARCH/inbox VERSION=$VERSION REVISION=$REVISION && mv bin/image/$TARGETARCH/inbox /inbox

# Like "make image", ship only the binary and CA certificates.
FROM scratch
ARG VERSION=unknown REVISION=unknown
LABEL org.opencontainers.image.title="messaging-inbox-operator" \
      org.opencontainers.image.description="Manages Symfony Messenger inbox tables in PostgreSQL" \
      org.opencontainers.image.source="https://github.com/messaginginbox/operator" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION"
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /inbox /inbox
USER 65532:65532
ENTRYPOINT ["/inbox"]
