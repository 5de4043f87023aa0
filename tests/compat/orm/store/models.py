"""The models of every release. ../django.ts names the releases."""
import datetime
import uuid

from django.conf import settings
from django.db import models
from django.db.models.functions import Now
from django.utils import timezone

RELEASE = settings.RELEASE


class Busy(models.Model):
    """The columns that ../writer.ts needs."""

    token = models.CharField(max_length=40)
    hits = models.IntegerField(db_default=0)

    class Meta:
        abstract = True


class Customer(Busy):
    if RELEASE < 4:
        name = models.CharField(max_length=20 if RELEASE < 3 else 200)
    else:
        full_name = models.CharField(max_length=200)
    if RELEASE < 3:
        email = models.EmailField(null=True)
    elif RELEASE < 6:
        email = models.EmailField(default="unknown@example.org", db_index=True)
    if RELEASE >= 1:
        is_staff = models.BooleanField(default=False)
        notes = models.TextField(blank=True)
        joined = models.DateTimeField(default=timezone.now)
        preferences = models.JSONField(default=dict)
        reference = models.UUIDField(default=uuid.uuid4)
        address = models.GenericIPAddressField(null=True)


class Order(Busy):
    id = (models.AutoField if RELEASE < 5 else models.BigAutoField)(primary_key=True)
    customer = models.ForeignKey(Customer, models.CASCADE)
    net = models.DecimalField(max_digits=8, decimal_places=2, null=RELEASE >= 3)
    if RELEASE >= 1:
        state = models.CharField(max_length=10, default="draft")
        placed = models.DateTimeField(db_default=Now())
        warranty = models.DurationField(default=datetime.timedelta(days=30))
        gross = models.GeneratedField(
            expression=models.F("net") * 2,
            output_field=models.DecimalField(max_digits=10, decimal_places=2),
            db_persist=True,
        )
    if RELEASE >= 2:
        tags = models.ManyToManyField("Tag")
        seller = models.ForeignKey("auth.User", models.SET_NULL, null=True)

    class Meta:
        if RELEASE >= 3:
            indexes = [models.Index(fields=["state", "-placed"], name="by_state")]
            constraints = [
                models.UniqueConstraint(fields=["customer", "token"], name="one_token"),
                models.CheckConstraint(condition=models.Q(net__gte=0), name="not_negative"),
            ]


if RELEASE >= 2:

    class Tag(Busy):
        class Meta:
            if RELEASE >= 7:
                db_table = "store_label"
