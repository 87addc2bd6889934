"""SQLAlchemy's pool with its defaults. Usage: app.py DRIVER HOST PORT USER PASSWORD DATABASE CLIENT WORKERS"""
import random, sys, threading, time
from sqlalchemy import create_engine, text

driver, host, port, user, password, database, client, workers = sys.argv[1:9]
ping, longest = "ping" in client, 4 if "seldom" in client else 0.03
engine = create_engine(f"mysql+{driver}://{user}:{password}@{host}:{port}/{database}?charset=utf8mb4", pool_size=int(workers), pool_pre_ping=ping)


def work(worker):
    seq = 0
    while True:
        seq += 1
        began, failure = time.monotonic(), ""
        try:
            with engine.begin() as c:
                c.execute(text("SELECT COUNT(*) FROM app WHERE client = 'none'")).scalar()
                time.sleep(random.uniform(0.005, 0.05))
                c.execute(text("INSERT INTO app (client, worker, seq) VALUES (:c, :w, :s)"), {"c": client, "w": worker, "s": seq})
        except Exception as e:
            failure = " ".join(str(e).split())[:200]
        sys.stdout.write(f"{worker} {seq} {int((time.monotonic() - began) * 1000)} {failure}\n")  # in one piece
        sys.stdout.flush()
        time.sleep(random.uniform(0.005, longest))


for w in range(int(workers)):
    threading.Thread(target=work, args=(w,), daemon=True).start()
sys.stdin.read()
