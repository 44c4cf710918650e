<?php
// The main work of each PHP library: php scenarios.php NAME PORT PORT PORT
use Symfony\Component\Cache\Adapter\RedisAdapter;
use Symfony\Component\Lock;

function expect($found, $wanted)
{
    if ($found !== $wanted) throw new Exception(json_encode($found) . ', not ' . json_encode($wanted));
}

function need($file)
{
    if (!stream_resolve_include_path($file)) exit(77);
    require $file;
}

function client($node, $space = 0)
{
    $redis = new Redis();
    $redis->connect('127.0.0.1', (int)$GLOBALS['argv'][2 + $node]);
    expect($redis->select($space), true);
    return $redis;
}

if (!extension_loaded('redis')) exit(77);
switch ($argv[1]) {
case 'phpredis':
    expect(client(0)->multi()->set('php', 1)->incr('php')->exec(), [true, 2]);
    expect(client(1)->get('php'), '2');
    break;
case 'predis':
    need('Predis/Autoloader.php');
    Predis\Autoloader::register();
    expect((new Predis\Client("tcp://127.0.0.1:$argv[2]"))->transaction()->incr('predis')->incr('predis')->execute(), [1, 2]);
    break;
case 'laravel': // its default layout: jobs in database 0, the cache in 1
    need('Illuminate/autoload.php');
    $at = fn($node, $database) => ['host' => '127.0.0.1', 'port' => (int)$GLOBALS['argv'][2 + $node], 'database' => $database];
    $app = new Illuminate\Container\Container();
    $redis = new Illuminate\Redis\RedisManager($app, 'phpredis', ['default' => $at(0, 0), 'cache' => $at(1, 1)]);
    $queue = new Illuminate\Queue\RedisQueue($redis, 'default', 'default');
    $queue->setContainer($app);
    $cache = new Illuminate\Cache\Repository(new Illuminate\Cache\RedisStore($redis, 'laravel', 'cache'));
    foreach (range(1, 10) as $n) $queue->push('Mail@send', [$n]);
    expect([$cache->remember('page', 600, fn() => 'html'), $cache->add('page', 'other', 600)], ['html', false]);
    expect([$cache->flush(), $cache->get('page')], [true, null]);
    foreach (range(1, 10) as $n) {
        $job = $queue->pop();
        expect($job->payload()['data'], [$n]);
        $job->delete();
    }
    expect($queue->size(), 0);
    break;
case 'php-session':
    foreach ([1, 2, 3] as $visit) {
        session_id('ada');
        ini_set('redis.session.locking_enabled', '1');
        session_start(['save_handler' => 'redis', 'save_path' => 'tcp://127.0.0.1:' . $argv[1 + $visit]]);
        expect($_SESSION['visits'] = ($_SESSION['visits'] ?? 0) + 1, $visit);
        session_write_close();
        $_SESSION = [];
    }
    break;
case 'symfony-cache':
    need('Symfony/Component/Cache/autoload.php');
    foreach ([0, 1] as $node) expect((new RedisAdapter(client($node), 'symfony'))->get('item', fn() => $node), 0);
    break;
case 'symfony-lock':
    need('Symfony/Component/Lock/autoload.php');
    $one = fn($node, $space = 0) => new Lock\Store\RedisStore(client($node, $space));
    $three = fn() => new Lock\Store\CombinedStore([$one(0, 2), $one(1, 3), $one(2, 4)], new Lock\Strategy\ConsensusStrategy());
    $same = fn() => new Lock\Store\CombinedStore([$one(0), $one(1), $one(2)], new Lock\Strategy\ConsensusStrategy());
    foreach ([$one, $three, $same] as $i => $store) {
        [$first, $second] = array_map(fn($node) => (new Lock\LockFactory($store($node)))->createLock("symfony-lock-$i"), [0, 1]);
        expect([$first->acquire(), $second->acquire()], [true, false]);
        $first->refresh();
        $first->release();
        expect($second->acquire(), true);
    }
    break;
default:
    exit(1);
}
