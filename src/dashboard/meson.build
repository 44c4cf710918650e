# The dashboard's files as rows of a table, for host/http/page.c: a path, and its bytes.
page_files = []
foreach name : ['index.html', 'page.css', 'icon.svg', 'page.js', 'model.js', 'elements.js', 'client.js', 'clock.js', 'dialog.js', 'views.js',
                'report.js', 'verdict.js', 'site.js', 'cluster.js', 'alarms.js', 'connectors.js', 'history.js',
                'devices.js', 'device.js', 'device_forms.js', 'clients.js', 'refusals.js', 'costs.js', 'topics.js', 'topic_forms.js',
                'series.js', 'description.js', 'samples.js', 'present.js', 'promql.js', 'spans.js', 'plot.js', 'rules.js', 'rule_forms.js', 'uplinks.js', 'keys.js',
                'home.js', 'directory.js', 'readings.js', 'switches.js', 'board.js', 'pins.js', 'calendar.js', 'shapes.js', 'csv.js',
                'past_alarms.js', 'rule_words.js', 'receiver_forms.js', 'users.js', 'rights.js', 'appliances.js', 'replacement.js',
                'profiles.js', 'profiles.json']
    page_files += files(name)
endforeach

dygraphs = '/usr/share/javascript/dygraphs/dygraph.min.js'
if not import('fs').exists(dygraphs)
    dygraphs = '/usr/local/share/javascript/dygraphs/dygraph.min.js'
endif
if not import('fs').exists(dygraphs)
    error('dygraphs is missing: install libjs-dygraphs, or put version 2 at ' + dygraphs)
endif
page_files += files(dygraphs)

page = custom_target('page_bytes.c', input: page_files, output: 'page_bytes.c', capture: true, command: ['sh', files('embed.sh'), '@INPUT@'])
