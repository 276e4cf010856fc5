"""Each release adds a column to the orders."""
import os

from django.db import models


class Product(models.Model):
    name = models.TextField()

    def __str__(self):
        return self.name


class Order(models.Model):
    token = models.TextField()
    product = models.ForeignKey(Product, models.PROTECT)

    class Meta:
        db_table = "orders"


for release in range(int(os.environ["RELEASE"])):
    Order.add_to_class(f"note_{release}", models.TextField(null=True))
