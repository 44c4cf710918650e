# What `meson install` adds to the programs. It writes nothing to /etc, where it would replace an operator's settings.
prefix = get_option('prefix')
manual = prefix / get_option('mandir')
documents = get_option('datadir') / 'doc/skein'

if meson.can_run_host_binaries()
    pages = ['skein.1', 'skeind.8', 'libskein.3']
    places = [manual / 'man1', manual / 'man8', manual / 'man3']
    foreach word : import('fs').read(library_map).split()
        if word.startswith('skein_')
            pages += word.replace(';', '.3')
            places += manual / 'man3'
        endif
    endforeach
    custom_target('manual', output: pages, depends: [skein, skeind], depend_files: '../include/skein/skein.h',
                  command: [find_program('../script/manual'), meson.project_build_root(), '@OUTDIR@'],
                  install: true, install_dir: places)
endif

# These name the places that the Debian package has.
relocate = ['sed', '-e', 's|/usr/bin/skein|@0@/skein|'.format(prefix / get_option('bindir')),
            '-e', 's|/usr/share/doc/skein|@0@|'.format(prefix / documents), '@INPUT@']
foreach unit : ['skein.service', 'skein-agent.service', 'skein-bridge.service', 'skein-connectors.service', 'skein-float@.service']
    configure_file(input: unit, output: unit, command: relocate, capture: true,
                   install_dir: 'lib/systemd/system', install_mode: 'rw-r--r--')
endforeach
configure_file(input: 'skein-setup', output: 'skein-setup', command: relocate, capture: true,
               install_dir: get_option('sbindir'), install_mode: 'rwxr-xr-x')

foreach program : ['skein', 'skeind']
    install_data('completion/skein.bash', rename: program, install_dir: get_option('datadir') / 'bash-completion/completions')
endforeach
install_data('completion/skein.zsh', rename: '_skein', install_dir: get_option('datadir') / 'zsh/vendor-completions')

# The package makes the machine's settings from this, also where the documents are left out.
install_data('skein.conf', install_dir: get_option('datadir') / 'skein')

# Laid out as in the repository, so that the pages' links hold.
install_data('../README.md', '../CHANGELOG.md', install_dir: documents)
install_data('../LICENSE', rename: 'copyright', install_dir: documents)
install_subdir('../docs', install_dir: documents)
install_subdir('../examples', install_dir: documents)
install_data('skein.conf', 'agent.env', 'grafana.json', 'alerts.yml', install_dir: documents / 'packaging')
