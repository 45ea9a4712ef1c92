"""30 tests that pass on an emulator at localhost:4566. bench/command/aws runs them under --aws."""

import uuid

import pytest
from shop import Shop, dynamodb, s3


@pytest.fixture(scope="session", autouse=True)
def resources():
    s3.create_bucket(Bucket="photos", CreateBucketConfiguration={"LocationConstraint": "eu-west-1"})
    dynamodb.create_table(
        TableName="rows", BillingMode="PAY_PER_REQUEST",
        KeySchema=[{"AttributeName": "shop", "KeyType": "HASH"}, {"AttributeName": "id", "KeyType": "RANGE"}],
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("shop", "id")])
    yield
    dynamodb.delete_table(TableName="rows")


@pytest.fixture(name="shop")
def new_shop():
    return Shop(uuid.uuid4().hex)


@pytest.mark.parametrize("price", [1, 25, 999, 10**9])
def test_price(shop, price):
    assert shop.price("tea") is None
    shop.set_price("tea", price)
    assert shop.price("tea") == price


@pytest.mark.parametrize("products", ["a", "ab", "abcde", "abcdefghij"])
def test_products(shop, products):
    shop.add_products(products)
    assert shop.products() == list(products)


def test_import(shop):
    shop.import_catalogue("abcd")
    assert shop.products() == list("abcd")


@pytest.mark.parametrize("size", [0, 1, 1000, 50_000])
def test_photo(shop, size):
    assert shop.photo("front") is None
    shop.save_photo("front", b"x" * size)
    assert shop.photo("front") == b"x" * size


@pytest.mark.parametrize("names", ["", "a", "ab", "abcd"])
def test_gallery(shop, names):
    for name in names:
        shop.save_photo(name)
    assert shop.photos() == list(names)


def test_photo_count(shop):
    for name in "abc":
        shop.save_photo(name)
    assert shop.count_photos() == 3


@pytest.mark.parametrize("orders", ["a", "ab", "aab", "abcd"])
def test_shipping(shop, orders):
    assert shop.ship(orders) == sorted(set(orders))


@pytest.mark.parametrize("versions", [(1, 2), (2, 1), (1, 3, 2), (3, 3)])
def test_newest_price_wins(shop, versions):
    for version in versions:
        shop.set_price("tea", 10 * version, version)
    assert shop.price("tea") == 10 * max(versions)


@pytest.mark.parametrize("buyers", [1, 2, 3])
def test_one_reservation(shop, buyers):
    assert [shop.reserve("tea") for _ in range(buyers)] == [True] + [False] * (buyers - 1)


def test_checkout(shop):
    assert shop.check_out("cart")
