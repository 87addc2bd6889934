// The pool of mysql2. Usage: app.js HOST PORT USER PASSWORD DATABASE CLIENT WORKERS
const mysql = require('mysql2/promise');
const [host, port, user, password, database, client, workers] = process.argv.slice(2);
const pool = mysql.createPool({ host, port: Number(port), user, password, database, connectionLimit: Number(workers) });
const rest = (least, most) => new Promise((done) => setTimeout(done, least + Math.random() * (most - least)));

async function work(worker) {
  for (let seq = 1; ; seq++) {
    const began = Date.now();
    let failure = '';
    let c;
    try {
      c = await pool.getConnection();
      await c.beginTransaction();
      await c.query("SELECT COUNT(*) FROM app WHERE client = 'none'");
      await rest(5, 50);
      await c.execute('INSERT INTO app (client, worker, seq) VALUES (?, ?, ?)', [client, worker, seq]);
      await c.commit();
      c.release();
    } catch (e) {
      failure = String(e.message).replace(/\s+/g, ' ').slice(0, 200);
      if (c) c.destroy();
    }
    console.log(worker, seq, Date.now() - began, failure);
    await rest(5, 30);
  }
}
for (let w = 0; w < Number(workers); w++) work(w);
process.stdin.resume();
process.stdin.on('end', () => process.exit(0));
