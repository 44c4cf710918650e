-- lua-redis: lua5.1 scenario.lua NAME PORT PORT PORT
local found, redis = pcall(require, 'redis')
if not found then os.exit(77) end
redis.connect('127.0.0.1', arg[2]):transaction(function(batch)
    batch:set('lua', 1)
    batch:incr('lua')
end)
assert(redis.connect('127.0.0.1', arg[3]):get('lua') == '2')
