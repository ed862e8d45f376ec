FROM valkey/valkey:8.1
ARG TIMEOUT=15000
COPY node.conf /etc/valkey.conf
RUN sed -i "s/@TIMEOUT@/$TIMEOUT/" /etc/valkey.conf
CMD ["valkey-server", "/etc/valkey.conf"]
