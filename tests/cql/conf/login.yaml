# Additional Cassandra settings of the profile `login`: a login with permissions, and the caches that
# docs/CLUSTER.md asks for.
authenticator: PasswordAuthenticator
authorizer: CassandraAuthorizer

credentials_validity: 1h
credentials_update_interval: 2s
permissions_validity: 1h
permissions_update_interval: 2s
roles_validity: 1h
roles_update_interval: 2s
