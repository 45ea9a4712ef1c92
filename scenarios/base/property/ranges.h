// Small generators of rapidcheck's. Those of values shrink to the first, and draw from all of them
// at any size.
#pragma once

#include <rapidcheck.h>

#include <cstddef>
#include <utility>
#include <vector>

namespace keelson::scenarios {

template <typename T>
rc::Gen<T> within(T least, T most) {
  return rc::gen::resize(rc::kNominalSize, rc::gen::inRange<T>(least, most + 1));
}

// Shrinks to false.
inline rc::Gen<bool> chance(int percent) {
  return rc::gen::map(within(0, 99), [percent](int drawn) { return drawn >= 100 - percent; });
}

// REQUIRES: there are values.
template <typename T>
rc::Gen<T> one_of(std::vector<T> values) {
  auto position = within<std::size_t>(0, values.size() - 1);
  return rc::gen::map(position,
                      [values = std::move(values)](std::size_t at) { return values[at]; });
}

// So many values at most of what a generator of lists makes: all of them at size 100.
template <typename List>
rc::Gen<List> at_most(std::size_t most, rc::Gen<List> lists) {
  return rc::gen::withSize([most, lists = std::move(lists)](int size) {
    return rc::gen::resize(size * static_cast<int>(most) / rc::kNominalSize, lists);
  });
}

// Generates lists that shrink by halves, quarters and so on. rapidcheck's own lists try every
// stretch, which takes a quadratic number of runs.
template <typename T>
rc::Gen<std::vector<T>> halving_lists(rc::Gen<T> element) {
  using Trees = std::vector<rc::Shrinkable<T>>;
  const auto simpler = [](const Trees& trees) {
    using Stretch = std::pair<std::ptrdiff_t, std::ptrdiff_t>;
    std::vector<Stretch> stretches;
    const std::ptrdiff_t size = std::ssize(trees);
    for (std::ptrdiff_t count = size; count > 0; count /= 2) {
      for (std::ptrdiff_t first = 0; first + count <= size; first += count)
        stretches.emplace_back(first, first + count);
    }
    // All shorter lists together would take a quadratic amount of memory.
    const auto without = [trees](const Stretch& stretch) {
      Trees rest = trees;
      rest.erase(rest.begin() + stretch.first, rest.begin() + stretch.second);
      return rest;
    };
    return rc::seq::concat(rc::seq::map(rc::seq::fromContainer(std::move(stretches)), without),
                           rc::shrink::eachElement(trees, [](const rc::Shrinkable<T>& tree) {
                             return tree.shrinks();
                           }));
  };
  return [element = std::move(element), simpler](rc::Random random, int size) {
    Trees trees;
    const std::size_t count = random.split().next() % static_cast<std::size_t>(size + 1);
    while (trees.size() < count) trees.push_back(element(random.split(), size));
    return rc::shrinkable::map(rc::shrinkable::shrinkRecur(std::move(trees), simpler),
                               [](const Trees& left) {
                                 std::vector<T> values;
                                 for (const rc::Shrinkable<T>& tree : left)
                                   values.push_back(tree.value());
                                 return values;
                               });
  };
}

}  // namespace keelson::scenarios
