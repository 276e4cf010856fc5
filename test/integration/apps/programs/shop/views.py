"""A form with a foreign key, whose choices Django reads through a server-side cursor."""
import sys

from django import forms
from django.db import transaction
from django.http import HttpResponse
from django.urls import path

from shop.models import Order


class OrderForm(forms.ModelForm):
    class Meta:
        model, fields = Order, ["token", "product"]


def orders(request):
    if request.method == "GET":
        return HttpResponse(OrderForm().as_p())
    with transaction.atomic():
        OrderForm(request.POST).save()
    return HttpResponse()


def handler500(_request):
    return HttpResponse(repr(sys.exc_info()[1]), status=500)


urlpatterns = [path("orders", orders)]
