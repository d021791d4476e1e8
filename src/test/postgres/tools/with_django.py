"""Django inspects a table, and reads and changes it through a model that it does not manage."""
import datetime
import io
import os
import zoneinfo
from decimal import Decimal

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection, models
from django.db.models import Avg, Count, F, Q, Sum
from django.db.models.functions import ExtractHour, TruncDay, TruncMonth

settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}},
                   USE_TZ=True, TIME_ZONE="Europe/Rome")
django.setup()


class Sale(models.Model):
    id = models.IntegerField(primary_key=True)
    city = models.TextField()
    price = models.DecimalField(max_digits=9, decimal_places=2)
    sold = models.DateTimeField()

    class Meta:
        app_label = "shop"
        db_table = "sales"
        managed = False


def check(actual, expected):
    assert actual == expected, f"\n{actual}\nis not\n{expected}"


def rome(*parts):
    return datetime.datetime(*parts, tzinfo=zoneinfo.ZoneInfo("Europe/Rome"))


with connection.cursor() as cursor:
    cursor.execute("CREATE TABLE sales (id int NOT NULL, city text, price numeric(9,2), sold timestamptz)")
sales = Sale.objects.order_by("id")
sales.create(id=1, city="Rome", price=Decimal("2.50"), sold=rome(2026, 3, 1, 0, 30))
sales.create(id=2, city="a_b", price=7, sold=rome(2026, 2, 28, 23))
Sale(3, "Rome", 4, rome(2026, 7, 1, 12)).save()

check(sales.get(pk=1).sold, rome(2026, 3, 1, 0, 30))
check((sales.count(), sales.filter(city="Oslo").exists(), [sale.id for sale in sales[1:2]]), (3, False, [2]))
for condition, ids in ((Q(city__contains="_"), [2]), (Q(city__istartswith="ro"), [1, 3]), (Q(city__iexact="ROME", price__gt=3), [3]),
                       (Q(id__in=[1, 2]) & ~Q(city="Rome"), [2]), (Q(sold__date=datetime.date(2026, 3, 1)), [1]),
                       (Q(sold__year=2026, sold__month=2), [2])):
    check(list(sales.filter(condition).values_list("id", flat=True)), ids)
check(sales.aggregate(Sum("price"), Avg("price")), {"price__sum": Decimal("13.50"), "price__avg": Decimal("4.5")})
check(list(sales.values_list(F("id") / 2, TruncDay("sold"), ExtractHour("sold"))),
      [(0, rome(2026, 3, 1), 0), (1, rome(2026, 2, 28), 23), (1, rome(2026, 7, 1), 12)])
check(list(sales.annotate(month=TruncMonth("sold")).values_list("month").annotate(n=Count("*")).order_by("month")),
      [(rome(2026, month, 1), 1) for month in (2, 3, 7)])

check(sales.filter(city="Rome").update(price=F("price") * 2), 2)
sale = sales.get(pk=2)
sale.city = "Oslo"
sale.save()
check(sales.filter(pk=3).delete()[0], 1)
check([(sale.city, sale.price) for sale in sales.iterator()], [("Rome", 5), ("Oslo", 7)])

source = io.StringIO()
call_command("inspectdb", stdout=source)
for field in ("id = models.IntegerField()", "price = models.DecimalField(max_digits=9, decimal_places=2", "sold = models.DateTimeField("):
    assert field in source.getvalue(), source.getvalue()
