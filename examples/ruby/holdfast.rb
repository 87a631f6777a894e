# A lock and a queue worker on Holdfast's HTTP API, with only the standard library of Ruby 3.1.
#
#   ruby holdfast.rb lock NAME SECONDS     works for SECONDS while it holds the lock NAME
#   ruby holdfast.rb repeat NAME SECONDS   does the same again and again
#   ruby holdfast.rb work QUEUE            processes items, whose values are numbers of seconds
#
# docs/guides/other-languages.md explains the steps.
require "json"
require "net/http"
require "securerandom"
require "socket"

module Holdfast
  LOCAL_NODES = "http://127.0.0.1:2379,http://127.0.0.1:22379,http://127.0.0.1:32379"
  ENDPOINTS = ENV.fetch("HOLDFAST_ENDPOINTS", LOCAL_NODES).split(",").map { |url| URI(url.strip) }
  OWNER = "ruby-#{Process.pid}@#{Socket.gethostname}"
  TTL_MS = Integer(ENV.fetch("TTL_MS", 15_000))
  # The work must stop within this many seconds of being told.
  MARGIN = TTL_MS / 5000.0
  # Linux's monotonic clock stops while the machine is suspended.
  CLOCK = defined?(Process::CLOCK_BOOTTIME) ? Process::CLOCK_BOOTTIME : Process::CLOCK_MONOTONIC
  NETWORK_ERRORS = [
    IOError, SystemCallError, SocketError, Timeout::Error, OpenSSL::SSL::SSLError,
  ].freeze

  Error = Class.new(StandardError)
  # No node gave a final response, so the request may or may not have taken effect.
  Unavailable = Class.new(Error)
  Lost = Class.new(Error)
  Response = Struct.new(:body, :sent_at)
  RequestId = Struct.new(:query, :headers)
  NO_ID = RequestId.new("", {})

  # Request IDs for a short-lived process. The cluster stores a response for each write.
  class RandomKeys
    def with_next = yield RequestId.new("", { "Idempotency-Key" => SecureRandom.uuid })
  end

  # Request IDs for a long-lived process. The cluster stores a response for each client ID.
  class NumberedRequests
    def initialize
      @mutex = Mutex.new
    end

    # A higher number discards the stored response, so the block has its client ID to itself.
    def with_next
      client, last = @mutex.synchronize { idle.pop } || [SecureRandom.hex(8), 0]
      yield RequestId.new("?client=#{client}&id=#{last + 1}", {})
    ensure
      @mutex.synchronize { idle.push([client, last + 1]) } if client
    end

    private

    # A forked process that used its parent's IDs could receive its parent's grants.
    def idle
      @pid, @idle = Process.pid, [] unless @pid == Process.pid
      @idle
    end
  end

  @node = 0
  @request_ids = RandomKeys.new

  class << self
    attr_accessor :request_ids

    def now = Process.clock_gettime(CLOCK)

    def write(path, params, headers: {}, **options)
      request_ids.with_next do |id|
        call(path, params, id: RequestId.new(id.query, id.headers.merge(headers)), **options)
      end
    end

    # Sends a request, and retries it on the next node with the same ID.
    def call(path, params, id: NO_ID, wait_ms: 0, retry_for: 30)
      give_up_at = now + wait_ms / 1000.0 + retry_for
      loop do
        node, sent_at = @node, now
        begin
          return Response.new(post(ENDPOINTS[node], path, params, id, wait_ms), sent_at)
        rescue Unavailable, *NETWORK_ERRORS => error
          raise Unavailable, "#{path}: #{error.message}" if now > give_up_at
          @node = (node + 1) % ENDPOINTS.size
          sleep 0.1
        end
      end
    end

    # Waits for the lock, and yields the hold and the fencing token.
    def lock(name, wait_ms: -1)
      params = { name:, ttlMs: TTL_MS, waitMs: wait_ms, owner: OWNER }
      response = nil
      # All polls of a wait are the same request.
      request_ids.with_next do |id|
        # The first poll is short, so that an interrupted wait knows which lease to revoke.
        response = call("lock/acquire", params.merge(wait_ms.zero? ? {} : { pollMs: 10 }), id:)
        warn "waiting for #{name}" if response.body["waiting"]
        while response.body["waiting"]
          poll_ms = TTL_MS / 4
          response = call("lock/acquire", params.merge(pollMs: poll_ms), id:, wait_ms: poll_ms)
        end
      end
      Hold.during(response) { |hold| yield hold, response.body["token"] }
    ensure
      if response&.body&.key?("key") then give_up(response, "lock/release", key: response.body["key"])
      elsif response then give_up(response, "lease/revoke", lease: response.body["lease"])
      end
    end

    # Yields the hold and the item for each item of the queue. An exception causes a retry.
    def work(name, &handler)
      params = { name:, ttlMs: TTL_MS, waitMs: 20_000, owner: OWNER }
      loop do
        response = write("queue/claim", params, wait_ms: params[:waitMs])
        response.body["items"].each { |item| process(name, response, item, &handler) }
      rescue Unavailable => error
        warn error.message
      end
    end

    private

    def post(url, path, params, id, wait_ms)
      headers = { "Content-Type" => "application/json", **id.headers }
      token = ENV.fetch("HOLDFAST_AUTH_TOKEN", "").strip
      headers["Authorization"] = "Bearer #{token}" unless token.empty?
      timeout = TTL_MS / 10_000.0
      options = { use_ssl: url.scheme == "https", ca_file: ENV["HOLDFAST_CACERT"],
                  open_timeout: timeout, read_timeout: wait_ms / 1000.0 + timeout }
      reply = Net::HTTP.start(url.hostname, url.port, nil, **options) do |http|
        http.post("/v1/#{path}#{id.query}", JSON.generate(params), headers)
      end
      status = reply.code.to_i
      raise Unavailable, "status #{status}" if reply["Retry-After"] || status.between?(502, 504)
      body = JSON.parse(reply.body)
      raise Error, body["error"].values_at("code", "message").join(": ") if status >= 400
      body
    end

    def process(name, response, item)
      claim = { name:, token: item["token"] }
      Hold.during(response) { |hold| yield hold, item }
    rescue SignalException
      give_up(response, "queue/nack", **claim, outcome: "return")
      raise
    rescue StandardError => error
      warn "item #{item["id"]} failed: #{error.message}"
      give_up(response, "queue/nack", **claim, error: error.message.byteslice(0, 1000).scrub(""))
    else
      give_up(response, "queue/ack", **claim)
    end

    # Ends a hold or a wait. If the request fails, the lease expires instead.
    def give_up(response, path, **params)
      # A new, empty cluster reuses keys and tokens, but does not know the lease.
      headers = { "Holdfast-Known-Lease" => response.body["lease"] }
      write(path, params, headers:, retry_for: TTL_MS / 1000.0)
    rescue Error => error
      warn error.message
    end
  end

  # A granted lock or a claimed item, whose lease is renewed in the background.
  class Hold
    def self.during(response)
      hold = new(response)
      renewer = Thread.new { hold.keep_alive }
      hold.check
      yield hold
    ensure
      renewer&.kill
    end

    def initialize(response)
      @lease = response.body["lease"]
      limit_ms = response.body.dig("deadline", "afterRequestMs")
      @deadline = limit_ms ? after(response, limit_ms) : Float::INFINITY
      renew
    end

    # Raises Lost if the work must stop. Call this method before each step of the work.
    def check
      raise Lost, @failure if @failure
      raise Lost, "its deadline is near" if Holdfast.now > @deadline - MARGIN
      raise Lost, "the lease was not renewed in time" if Holdfast.now > @expiry - MARGIN
    end

    def keep_alive
      loop do
        sleep TTL_MS / 3000.0
        renew
      end
    rescue Error => error
      @failure = error.message
    end

    private

    def renew
      response = Holdfast.call("lease/keepalive", { lease: @lease })
      deadlines = response.body.fetch("deadlines", []).map { |one| after(response, one["inMs"]) }
      @deadline = [@deadline, *deadlines].min
      @expiry = after(response, response.body["ttlMs"])
    end

    # Durations count from when the request was sent, and clocks may differ in rate by 1%.
    def after(response, duration_ms) = response.sent_at + 0.99 * duration_ms / 1000
  end
end

def work_for(seconds, hold, label)
  puts "#{label} begins"
  (Float(seconds) * 10).round.times do
    hold.check
    sleep 0.1
  end
  puts "#{label} is done"
end

if $PROGRAM_NAME == __FILE__
  $stdout.sync = true
  begin
    case ARGV
    in ["lock", name, seconds]
      Holdfast.lock(name) { |hold, token| work_for(seconds, hold, "token #{token}") }
    in ["repeat", name, seconds]
      Holdfast.request_ids = Holdfast::NumberedRequests.new
      loop { Holdfast.lock(name) { |hold, token| work_for(seconds, hold, "token #{token}") } }
    in ["work", name]
      Holdfast.request_ids = Holdfast::NumberedRequests.new
      Holdfast.work(name) { |hold, item| work_for(item["value"], hold, "item #{item["id"]}") }
    else
      abort "usage: holdfast.rb lock NAME SECONDS | repeat NAME SECONDS | work QUEUE"
    end
  rescue Holdfast::Lost => error
    abort "the lock is lost: #{error.message}"
  rescue Holdfast::Error => error
    abort error.message
  rescue SignalException
    # A signal is the normal way to stop a worker, but it leaves a lock's work unfinished.
    raise unless ARGV.first == "work"
  end
end
