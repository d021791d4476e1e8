# Ships Hydrion's logs to Elasticsearch with Filebeat 8 or 9. It expects:
#
#   logfile /var/log/hydrion/hydrion.log
#   logfile-format ecs
#   audit-logfile /var/log/hydrion/audit.log
#
# The patterns include the rotated files, so that no line is missed while Filebeat
# is behind. Filebeat has to be in the server's group to read the audit log.

filebeat.inputs:
  - type: filestream
    id: hydrion-server
    paths:
      - /var/log/hydrion/hydrion.log*
    parsers:
      - ndjson:
          target: ""
          overwrite_keys: true
          expand_keys: true
          add_error_key: true
    fields_under_root: true
    fields:
      event.dataset: hydrion.server

  - type: filestream
    id: hydrion-audit
    paths:
      - /var/log/hydrion/audit.log*
    parsers:
      - ndjson:
          target: ""
          overwrite_keys: true
          expand_keys: true
          add_error_key: true
    fields_under_root: true
    fields:
      event.dataset: hydrion.audit

processors:
  - add_host_metadata: ~

output.elasticsearch:
  hosts: ["${ELASTICSEARCH_URL:https://localhost:9200}"]
  api_key: "${ELASTICSEARCH_API_KEY}"
