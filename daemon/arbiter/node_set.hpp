// Sets and maps of nodes. They have a few entries, and are copied with every record and message: so
// they are sorted vectors, as std::flat_set and std::flat_map of C++23 are. Like these, and unlike
// std::set and std::map, an insertion or a removal invalidates all references and iterators.
#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <type_traits>
#include <utility>
#include <vector>

#include "kernel/base/check.hpp"

namespace lockstep::arbiter {

using node_id = std::uint32_t; // corosync's

// An entry is a node, or a pair that begins with one. No node has two.
template <class Entry>
class sorted_by_node {
public:
    using value_type = Entry;
    using const_iterator = typename std::vector<Entry>::const_iterator;
    using iterator = const_iterator;

    sorted_by_node() = default;
    sorted_by_node(std::initializer_list<Entry> all) { insert(all.begin(), all.end()); }
    template <std::input_iterator Iterator>
    sorted_by_node(Iterator first, Iterator last) {
        insert(first, last);
    }

    iterator begin() const { return entries_.begin(); }
    iterator end() const { return entries_.end(); }
    bool empty() const { return entries_.empty(); }
    std::size_t size() const { return entries_.size(); }
    iterator find(node_id node) const { return std::ranges::find(entries_, node, node_of); }
    bool contains(node_id node) const { return find(node) != end(); }

    // The entry of that node, and whether it is the new one.
    std::pair<iterator, bool> insert(Entry entry) {
        entries_.reserve(usual_nodes);
        const auto place = std::ranges::lower_bound(entries_, node_of(entry), {}, node_of);
        if (place != end() && node_of(*place) == node_of(entry)) {
            return {place, false};
        }
        return {entries_.insert(place, std::move(entry)), true};
    }
    template <std::input_iterator Iterator>
    void insert(Iterator first, Iterator last) {
        std::for_each(first, last, [this](const Entry& each) { insert(each); });
    }
    std::size_t erase(node_id node) {
        return std::erase_if(entries_, [node](const Entry& each) { return node_of(each) == node; });
    }
    template <class Test>
    void erase_if(Test test) {
        std::erase_if(entries_, test);
    }
    void clear() { entries_.clear(); }

    bool operator==(const sorted_by_node&) const = default;

protected:
    Entry& entry_at(iterator place) { return *(entries_.begin() + (place - begin())); }

private:
    static constexpr std::size_t usual_nodes = 5;

    static node_id node_of(const Entry& entry) {
        if constexpr (std::is_same_v<Entry, node_id>) {
            return entry;
        } else {
            return entry.first;
        }
    }

    std::vector<Entry> entries_;
};

using node_set = sorted_by_node<node_id>;

template <class Value>
class node_map : public sorted_by_node<std::pair<node_id, Value>> {
public:
    using sorted_by_node<std::pair<node_id, Value>>::sorted_by_node;

    Value& operator[](node_id node) {
        return this->entry_at(this->insert({node, Value{}}).first).second;
    }
    // It has to be there.
    const Value& at(node_id node) const {
        const auto found = this->find(node);
        LOCKSTEP_CHECK(found != this->end());
        return found->second;
    }
};

} // namespace lockstep::arbiter
