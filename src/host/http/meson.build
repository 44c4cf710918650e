# The dashboard's files as lists of bytes, for routes.c.
page = []
foreach name : ['index.html', 'page.css', 'page.js', 'model.js', 'icon.svg']
    page += custom_target(name + '.inc', input: 'page' / name, output: name + '.inc', capture: true,
                          command: ['sh', '-c', 'od -An -v -tu1 "$0" | sed "s/[0-9][0-9]*/&,/g"', '@INPUT@'])
endforeach
