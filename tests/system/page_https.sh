#!/usr/bin/env bash
# Behind a proxy with TLS, a page joins a class over wss:, but only from the origin that the class trusts.
# WEB is the directory with the page; otherwise it is built.
# shellcheck source=tests/system/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need_page
need openssl openssl
rumormill=$(program)

openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=class.localhost -keyout "$work/key.pem" -out "$work/cert.pem" 2>/dev/null
start driver.log chromedriver --port=0
until_ok grep -q "started successfully on port" "$work/driver.log"

PYTHONPATH=$root/tests/system PYTHONDONTWRITEBYTECODE=1 python3 - "$work" "$rumormill" "$web" <<'PYTHON'
import asyncio, atexit, re, socket, ssl, subprocess, sys, threading
from driver import Browser

work, rumormill, web = sys.argv[1:]
browser = Browser(work)
# The proxy listens first, because the class has to know the origin of the page.
listeners = [socket.create_server(("127.0.0.1", 0)) for _ in ("page", "node")]
page, node = (listener.getsockname()[1] for listener in listeners)
arguments = ["watch", "--listen=0", "--page", web, "--origin", f"https://class.localhost:{page}", "--headless", "--json"]
with open(f"{work}/class.log", "w") as output:
    teacher = subprocess.Popen([rumormill, *arguments], stdout=output, stderr=output)
atexit.register(lambda: (teacher.terminate(), teacher.wait()))
log = lambda: open(f"{work}/class.log").read()
invitation = lambda: re.search(r"http://\S+:(\d+)/#join=(\d+)", log())
browser.wait(invitation, "the class does not start")


async def copy(reader, writer):
    try:
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()
    except OSError:
        pass
    writer.close()


async def proxy():
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(f"{work}/cert.pem", f"{work}/key.pem")
    for listener, port in zip(listeners, invitation().groups()):

        async def forward(reader, writer, port=int(port)):
            inner_reader, inner_writer = await asyncio.open_connection("127.0.0.1", port)
            await asyncio.gather(copy(reader, inner_writer), copy(inner_reader, writer))

        await asyncio.start_server(forward, sock=listener, ssl=tls)
    await asyncio.Event().wait()


threading.Thread(target=lambda: asyncio.run(proxy()), daemon=True).start()


def join(host, name):
    # Browsers resolve all names below localhost to this machine.
    browser.open(f"https://{host}.localhost:{page}/#join={node}")
    browser.wait(lambda: browser.is_shown("name"), "the page does not ask for a name")
    browser.run("document.getElementById('name').value = arguments[0]; document.querySelector('#class button').click()", name)


join("other", "stranger")
browser.wait(lambda: "not connected" in browser.text("problem"), "a page from another origin does not say that it is refused")
join("class", "member")
browser.wait(lambda: '"node":"member"' in log(), "a page under HTTPS does not join")
if "stranger" in log():
    sys.exit("failed: a page from another origin has joined")
PYTHON
echo "a page under HTTPS joins a class through a proxy, and one from another origin does not"
