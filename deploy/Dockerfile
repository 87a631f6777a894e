# An image with the command and the server. Both are bundled, so it needs no node_modules.
#
#   docker build --file deploy/Dockerfile --tag holdfast .
#   docker run --rm --network host holdfast status
FROM node:24-bookworm-slim AS build
WORKDIR /holdfast
COPY . .
RUN npm ci

FROM node:24-bookworm-slim
COPY --from=build /holdfast/package.json /holdfast/LICENSE /opt/holdfast/
COPY --from=build /holdfast/dist/cjs /opt/holdfast/dist/cjs
RUN ln -s /opt/holdfast/dist/cjs/holdfast.cjs /usr/local/bin/holdfast \
  && install -d -o node -g node -m 0700 /var/lib/holdfast
# The user `node`. Kubernetes can verify runAsNonRoot only for a numeric user.
USER 1000
WORKDIR /var/lib/holdfast
VOLUME /var/lib/holdfast
# 0.0.0.0 includes IPv6. To listen there without TLS, a node also needs HOLDFAST_INSECURE=true.
ENV NODE_ENV=production \
  HOLDFAST_DATA_DIR=/var/lib/holdfast/data \
  HOLDFAST_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
  HOLDFAST_LISTEN_PEER_URLS=http://0.0.0.0:2380
EXPOSE 2379 2380
ENTRYPOINT ["holdfast"]
CMD ["serve"]
