# A connection for each worker, reconnected after an error.
# Usage: app.rb HOST PORT USER PASSWORD DATABASE CLIENT WORKERS
require 'mysql2'
host, port, user, password, database, client, workers = ARGV
$stdout.sync = true
workers.to_i.times do |worker|
  Thread.new do
    db = nil
    (1..).each do |seq|
      began = Process.clock_gettime(Process::CLOCK_MONOTONIC)
      failure = ''
      begin
        db ||= Mysql2::Client.new(host: host, port: port.to_i, username: user, password: password, database: database)
        db.query('BEGIN')
        db.query("SELECT COUNT(*) FROM app WHERE client = 'none'").to_a
        sleep(rand(0.005..0.05))
        db.query("INSERT INTO app (client, worker, seq) VALUES ('#{client}', #{worker}, #{seq})")
        db.query('COMMIT')
      rescue Mysql2::Error => e
        failure = e.message.gsub(/\s+/, ' ')[0, 200]
        db&.close
        db = nil
      end
      took = ((Process.clock_gettime(Process::CLOCK_MONOTONIC) - began) * 1000).to_i
      $stdout.write("#{worker} #{seq} #{took} #{failure}\n") # in one piece
      sleep(rand(0.005..0.03))
    end
  end
end
$stdin.read
