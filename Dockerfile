# Weir's image (docs/operate/containers.md).
#   docker build --build-arg VERSION=$(packaging/version) -t weir .
ARG GO_IMAGE=golang:1.27-trixie
ARG BASE_IMAGE=debian:trixie-slim

FROM $GO_IMAGE AS build
WORKDIR /src
COPY . .
# These are the flags that packaging compiles Weir with, so the two share their compiled packages.
ENV CGO_ENABLED=0 GOFLAGS="-trimpath -gcflags=all=-dwarf=false"
ARG VERSION
RUN go -C packaging run . -version "${VERSION:-$(sh packaging/version)}" -layer -out ../dist
RUN mkdir /layer && tar -xpf dist/layer.tar -C /layer

FROM $BASE_IMAGE
# Health checks and scripts that were written for Confluent's image expect sh to be Bash.
RUN ln -sf bash /bin/sh \
  && { getent group 1000 || echo 'appuser:x:1000:' >> /etc/group; } \
  && { getent passwd 1000 || echo 'appuser:x:1000:1000::/var/lib/kafka:/bin/bash' >> /etc/passwd; }
COPY --from=build /layer/ /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt/kafka/bin
ARG VERSION
LABEL org.opencontainers.image.title=Weir org.opencontainers.image.version=$VERSION
# The user is numeric, as Kubernetes needs for runAsNonRoot.
USER 1000:1000
EXPOSE 9092
VOLUME /var/lib/kafka/data
# There is no entry point, so that a compose file's command can name any tool.
CMD ["/usr/bin/weir", "server", "--from-env"]
