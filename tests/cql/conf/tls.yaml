# Additional Cassandra settings of the option `--tls`: clients must use TLS, with a certificate.
client_encryption_options:
  enabled: true
  optional: false
  require_client_auth: true
  ssl_context_factory:
    class_name: org.apache.cassandra.security.PEMBasedSslContextFactory
  keystore: @TLS@/server.pem
  truststore: @TLS@/ca.pem
