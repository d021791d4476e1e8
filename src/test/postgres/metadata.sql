-- psql lists and describes what PostgresMetadataTest has created.
\dt
\d
\d items
\d+ names
\dv
\di
\dn
\d "Shop:"*
