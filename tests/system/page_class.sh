#!/usr/bin/env bash
# Pages in a browser are nodes of a class: they appear on the dashboard, have the same chain, and pay each other.
# For more than 20 of them: tests/system/page_class.sh 40. WEB is the directory with the page; otherwise it is built.
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
need_page
rumormill=$(program)

start class.log "$rumormill" watch --listen=0 --page "$web" --headless --json
until_ok grep -q "in a browser" "$work/class.log"
start driver.log chromedriver --port=0
until_ok grep -q "started successfully on port" "$work/driver.log"

PYTHONPATH=$root/tests/system PYTHONDONTWRITEBYTECODE=1 python3 - "$work" "${1:-20}" "${PICTURES:-}" <<'PYTHON'
import json, re, sys
from driver import Browser

work, count, pictures = sys.argv[1], int(sys.argv[2]), sys.argv[3]
port, node = re.search(r"http://\S+:(\d+)/#join=(\d+)", open(f"{work}/class.log").read()).groups()
browser = Browser(work)


def events(kind):
    lines = (line for line in open(f"{work}/class.log") if line.endswith("\n") and f'"event":"{kind}"' in line)
    return [json.loads(line) for line in lines]


tabs = []
for number in range(count):
    tab = browser.call("POST", f"{browser.session}/window/new", {"type": "tab"})["handle"]
    browser.call("POST", f"{browser.session}/window", {"handle": tab})
    browser.open(f"http://127.0.0.1:{port}/#join={node}")
    browser.wait(lambda: not browser.run("return document.getElementById('class').hidden"), "the page does not ask for a name")
    browser.run("document.getElementById('name').value = arguments[0]; document.querySelector('#class button').click()", f"page{number}")
    tabs.append(tab)

names = {f"page{number}" for number in range(count)}
browser.wait(lambda: {event["node"] for event in events("tip-changed")} >= names, "not all pages have a chain")


def agree():
    tips = {event["node"]: event["id"] for event in events("tip-changed")}
    return len(set(tips.values())) == 1


browser.wait(agree, "the pages do not have the same tip")

# The miner of the first block pays another page.
payer = int(events("block-mined")[0]["node"].removeprefix("page"))
payee = f"page{(payer + 1) % count}"
browser.call("POST", f"{browser.session}/window", {"handle": tabs[payer]})
browser.wait(lambda: not re.search(r"balance +0\.00", browser.text("text")), "the miner has no coins")
# On a phone, by touch.
browser.resize(390, 844, scale=2)
# The list of a select is drawn by the system, where the driver cannot tap.
choose = f"const list = document.getElementById('payee'); list.selectedIndex = [...list.options].findIndex(o => o.text == '{payee}');"
browser.wait(lambda: browser.run(f"{choose} return list.selectedIndex") > 0, "the other members are not offered")
for amount, part, expected in [("999999", "unpaid", "and need 999999.00"), ("1,5", "payments", f"You paid {payee} 1.50")]:
    browser.point("amount", "touch")
    browser.wait(lambda: browser.run("return document.activeElement.id") == "amount", "a tap does not select the amount")
    browser.devtools("Input.insertText", text=amount)
    browser.point("send", "touch")
    browser.wait(lambda: expected in browser.text(part), f"the page does not say {expected!r}")
if not re.fullmatch(r"[1-9]\d*\.\d\d coins", browser.text("balance")):
    sys.exit("failed: the page does not show the balance")
browser.wait(lambda: payee in {event["node"] for event in events("transaction-accepted")}, "the payment does not arrive")
browser.wait(lambda: "? help" in browser.text("text") and max(map(len, browser.text("text").splitlines())) < 70,
             "on a phone, the dashboard has no room for the results of commands")
if pictures:
    browser.picture(f"{pictures}/class.png")

browser.devtools("Emulation.setTouchEmulationEnabled", enabled=True)
browser.point("chat", "touch")
for rumor in ["who mined that?", "it was me"]:
    browser.type_on_screen("rumor", rumor)
    browser.point("enter", "touch")
    browser.wait(lambda: not browser.run("return typed.value"), "a sent rumor stays in the field")
    browser.wait(lambda: rumor in browser.text("text"), "a phone does not show the chat")
if pictures:
    browser.picture(f"{pictures}/chat.png")
browser.point("cancel", "touch")

browser.point("more", "touch")
browser.point("command", "touch")
browser.type_on_screen("command", "mine 50")
browser.point("enter", "touch")
browser.wait(lambda: "not in a class" in browser.text("text"), "a student can mine on request")

if not browser.copy_link().endswith(f"/#join={node}"):
    sys.exit("failed: the link does not lead to the class")
browser.call("POST", f"{browser.session}/refresh", {})
browser.wait(lambda: browser.run("return document.getElementById('name').value") == f"page{payer}", "a reload loses the name")
browser.call("POST", f"{browser.session}/window", {"handle": tabs[(payer + 1) % count]})
browser.wait(lambda: f"page{payer} paid you 1.50" in browser.text("payments"), "the receiver does not see who has paid")
browser.point("chat")
browser.wait(lambda: "it was me" in browser.text("text"), "a rumor does not reach another page")
browser.back()
browser.wait(lambda: browser.run("return document.getElementById('class')?.checkVisibility()"),
             "Back does not lead to the form")
PYTHON
echo "${1:-20} pages are nodes of a class: they have the same tip, and can pay and chat"
