<?php
// PDO with persistent connections. Usage: app.php HOST PORT USER PASSWORD DATABASE CLIENT WORKER
[, $host, $port, $user, $password, $database, $client, $worker] = $argv;
for ($seq = 1; ; $seq++) {
    $began = microtime(true);
    $failure = '';
    try {
        // As each request of a web server does.
        $db = new PDO("mysql:host=$host;port=$port;dbname=$database", $user, $password, [PDO::ATTR_PERSISTENT => true, PDO::ATTR_ERRMODE => PDO::ERRMODE_EXCEPTION]);
        $db->beginTransaction();
        $db->query("SELECT COUNT(*) FROM app WHERE client = 'none'")->fetchAll();
        usleep(random_int(5000, 50000));
        $db->prepare('INSERT INTO app (client, worker, seq) VALUES (?, ?, ?)')->execute([$client, $worker, $seq]);
        $db->commit();
    } catch (Exception $e) {
        $failure = substr(preg_replace('/\s+/', ' ', $e->getMessage()), 0, 200);
    }
    $db = null;
    echo $worker, ' ', $seq, ' ', (int) ((microtime(true) - $began) * 1000), ' ', $failure, "\n";
    usleep(random_int(5000, 30000));
}
