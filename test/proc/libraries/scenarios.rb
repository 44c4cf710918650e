# The main work of each Ruby library: ruby scenarios.rb NAME PORT PORT PORT
NAME = ARGV[0]
URLS = ARGV.drop(1).map { |port| "redis://127.0.0.1:#{port}" }

def expect(found, wanted)
  raise "#{found.inspect}, not #{wanted.inspect}" unless found == wanted
end

# A Sidekiq server in this process, whose jobs note their number.
def sidekiq_server
  require "sidekiq/cli"
  require "sidekiq/api"
  connection = { url: URLS[0], size: 15, network_timeout: 60 }
  options = { queues: ["default"], concurrency: 4, poll_interval_average: 0.2 }
  if Sidekiq.respond_to?(:default_configuration) # since Sidekiq 7
    config = Sidekiq.default_configuration
    config.merge!(options)
    config.redis = connection
    config.default_capsule # without one it starts no workers
  else
    config = Sidekiq.options.update(options)
    Sidekiq.redis = connection
  end
  Sidekiq.logger.level = Logger::WARN
  Object.const_set(:Note, Class.new do
    include Sidekiq::Worker
    def perform(number) = Sidekiq.redis { |redis| redis.rpush("done:sidekiq", number) }
  end)
  Sidekiq::Launcher.new(config).run
end

begin
  require "redis"
  Redis.silence_deprecations = true
  control = Redis.new(url: URLS.last, timeout: 60)
  case NAME
  when "redis-rb"
    expect Redis.new(url: URLS[0]).multi { |batch| batch.set("rb", 1) && batch.incr("rb") }, ["OK", 2]
    expect control.get("rb"), "2"
  when "rails-cache"
    require "active_support"
    require "active_support/cache"
    require "active_support/core_ext"
    one, two = URLS.map { |url| ActiveSupport::Cache.lookup_store(:redis_cache_store, url: url, read_timeout: 60) }
    one.fetch("rails", expires_in: 600) { [1] }
    expect two.fetch("rails") { [2] }, [1]
  when "sidekiq"
    sidekiq_server
    Note.perform_async(1)
    Note.perform_in(0.2, 2)
    sleep 0.05 until control.llen("done:sidekiq") == 2
    expect control.lrange("done:sidekiq", 0, -1).sort, %w[1 2]
    expect Sidekiq::Stats.new.scheduled_size, 0
  when "sidekiq-failover" # see test/proc/13-libraries-failover.py
    sidekiq_server
    count = 0
    until control.exists?("stop")
      Note.perform_async(count)
      count += 1
      sleep 0.02
    end
    control.set("submitted:sidekiq", count)
    sleep
  else
    abort "no such scenario"
  end
rescue LoadError => missing
  puts missing
  exit 77
end
