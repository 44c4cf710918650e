# Alert rules for Prometheus; see docs/manual/health.md.
groups:
  - name: skein
    rules:
      - alert: SkeinSpaceNotWritable
        expr: max by (job, space) (skein_space_writable) == 0
        for: 1m
        annotations: {summary: "No node takes writes for the space {{ $labels.space }}."}
      - alert: SkeinPeerOutOfReach
        expr: min by (job, peer) (skein_peer_linked) == 0
        for: 5m
        annotations: {summary: "Node {{ $labels.peer }} is down, or a link to it is."}
      - alert: SkeinTrouble
        expr: skein_trouble == 1
        for: 2m
        annotations: {summary: "{{ $labels.instance }} reports {{ $labels.trouble }}; skein status says what to do."}
      - alert: SkeinFrequentElections
        expr: sum without (cause) (increase(skein_leader_changes_total{cause=~"timeout|link_lost"}[15m])) > 4
        annotations: {summary: "The space {{ $labels.space }} keeps losing its leader."}
      - alert: SkeinChangesUnsent
        expr: skein_space_oldest_unsent_seconds > 3600
        annotations: {summary: "Changes to {{ $labels.space }} have not reached every node for an hour."}
      - alert: SkeinScrubFinding
        expr: increase(skein_scrub_findings_total[1d]) > 0
        annotations: {summary: "The scrub on {{ $labels.instance }} found a {{ $labels.finding }}."}
      - alert: SkeinCertificateExpires
        expr: skein_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        annotations: {summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 30 days."}
      - alert: SkeinFlashWear
        expr: skein_flash_life_seconds < 2 * 365 * 86400
        for: 6h
        annotations: {summary: "At this rate the flash of {{ $labels.instance }} lasts less than two years."}
      - alert: SkeinMqttQueuesFilling
        expr: max by (job) (skein_mqtt_queued_bytes / skein_mqtt_limit_bytes) > 0.8
        for: 5m
        annotations: {summary: "Stored MQTT sessions will soon lose messages; MQTT CLIENTS shows whose backlog it is."}
      - alert: SkeinMqttDropping
        expr: increase(skein_mqtt_messages_dropped_total[15m]) > 0
        annotations: {summary: "{{ $labels.instance }} drops MQTT messages; the dashboard's clients show for whom."}
      - alert: SkeinDevicesLost
        expr: max by (job) (skein_devices_lost) > 0
        for: 15m
        annotations: {summary: "{{ $value }} devices are lost: skein device find presence lost."}
      - alert: SkeinAlarmFiring
        expr: max by (job, space, rule, severity) (skein_alarms{state="firing"}) > 0
        annotations: {summary: "{{ $value }} alarms of the rule {{ $labels.rule }} are firing: skein alarm list."}
