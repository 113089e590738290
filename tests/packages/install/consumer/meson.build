project('consumer', 'c')
executable('shared', 'main.c', dependencies: dependency('raftcore'))
executable('static', 'main.c', dependencies: dependency('raftcore-static'))
