# all: needs libcurl and tzdata
"""A notification has the site's local time, and a link to its alarm."""
import datetime
import zoneinfo

from harness import check, expect, run
from notified import Hook, Site

BODY = '{"message":"{message}","link":"{link}","local":"{local_time}","time":{time},"id":{id}}'


def main():
    with Site(1) as site, Hook() as hook:
        for flag, value in ("--tz", "Mars/Base"), ("--tz", "+02:00"), ("--dashboard", "10.0.0.5"), ("--dashboard", "https://a b"):
            check(f"{flag} takes" in site.notify("bad", "--to", hook.url("bad"), flag, value, code=64), (flag, value))
        site.ask("RULE", "CREATE", "hall/ups", "EXTERNAL")
        common = "--body", BODY, "--rules", "hall*", "--period", 1
        site.notify("far", "--to", hook.url("far"), *common, "--tz", "Asia/Kolkata", "--dashboard", "https://mill.example.org/site/")
        site.notify("near", "--to", hook.url("near"), *common)
        site.ask("ALARM", "SET", "hall/ups", "a", "On battery")
        told, = hook.messages("far", 1)
        expect(told["local"], datetime.datetime.fromtimestamp(told["time"] // 1000, zoneinfo.ZoneInfo("Asia/Kolkata")).strftime("%F %H:%M IST"))
        expect(told["link"], f"https://mill.example.org/site/#alarms?rule=hall%2Fups&id={told['id']}")
        check(f"at {told['local']}\n" in told["message"] and told["message"].endswith("\n" + told["link"]), told)
        expect(hook.messages("near", 1)[0]["link"], "")  # a loopback address is of no use to a phone
        site.ask("ALARM", "SET", "hall/ups", "a", "On battery", "b", "Hot", "c", "Loud")
        summary = hook.messages("far", 2)[1]
        check(summary["message"].endswith("\nhttps://mill.example.org/site/#alarms") and summary["message"].count(" IST ") == 2, summary)


run(main)
