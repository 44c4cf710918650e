# Perl's Redis: perl scenario.pl NAME PORT PORT PORT
use strict;
eval { require Redis } or exit 77;
my ($one, $two) = map { Redis->new(server => "127.0.0.1:$_") } @ARGV[1, 2];
$one->multi;
$one->rpush('perl', $_) for 1, 2;
$one->exec;
join(',', $two->lrange('perl', 0, -1)) eq '1,2' or die 'the list is wrong';
