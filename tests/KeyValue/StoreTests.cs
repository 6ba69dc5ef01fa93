using System.Text;
using FsCheck.Xunit;
using Xunit;

namespace RaftKv.KeyValue.Tests;

public sealed class StoreTests
{
    public static TheoryData<KvStoreKind> Kinds => [.. Enum.GetValues<KvStoreKind>()];

    [Property(MaxTest = 300)]
    public void Every_store_behaves_like_a_sorted_map(byte[][] bytes, bool[] removals)
    {
        var keys = bytes.Select(key => new KvKey(key ?? [])).ToArray();
        foreach (var kind in Enum.GetValues<KvStoreKind>())
        {
            var store = New(kind);
            var model = new SortedDictionary<KvKey, KvEntry>();
            foreach (var (key, step) in keys.Select((key, step) => (key, step)))
            {
                if (removals.Length > 0 && removals[step % removals.Length])
                {
                    var known = keys[step / 2];
                    Assert.Same(model.GetValueOrDefault(known), store.Remove(known));
                    model.Remove(known);
                    Assert.Null(store.Find(known));
                }

                Assert.Same(model.GetValueOrDefault(key), store.Find(key));
                if (model.TryAdd(key, new KvEntry(key)))
                    store.Add(model[key]);
                else
                    Assert.Throws<ArgumentException>(() => store.Add(new KvEntry(key)));
                Assert.Same(model[key], store.Find(key));
                if (step % 3 == 0)
                    Assert.Equal(model.Values, store.InKeyOrder());
            }

            Assert.Equal(model.Count, store.Count);
            Assert.Equal(model.Values, store.InKeyOrder());
            foreach (var from in keys.Append("\uFFFF"))
                Assert.Equal(
                    model.Values.SkipWhile(entry => entry.Key < from),
                    store.InKeyOrder(from));
        }
    }

    /// <summary>As UTF-16, U+10000 comes before U+FFFF. As UTF-8, it comes after it.</summary>
    [Fact]
    public void Keys_are_in_the_order_of_their_bytes()
    {
        KvKey[] keys = [new([0]), "a", "\uffff", "\U00010000", new([0xFF])];
        Assert.Equal(keys, keys.Reverse().Order());
        Assert.All(keys, key => Assert.Equal(key, new KvKey(key.Bytes.Span)));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Ten_thousand_keys_are_found_and_listed_in_order(KvStoreKind kind)
    {
        var store = New(kind);
        for (var i = 0; i < 10_000; i++)
            store.Add(new KvEntry(Key(i * 7_919 % 10_000)));

        Assert.Equal(Enumerable.Range(0, 10_000).Select(Key), store.InKeyOrder().Select(entry => $"{entry.Key}"));
        for (var i = 0; i < 10_000; i++)
            Assert.Equal(Key(i), store.Find(Key(i))?.Key);
        Assert.Null(store.Find("k"));
        Assert.Null(store.Find("l"));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_scan_sees_keys_that_are_added_and_removed_between_pages(KvStoreKind kind)
    {
        const int Keys = 20_000;
        var store = New(kind);
        for (var i = 0; i < Keys; i++)
            store.Add(new KvEntry(Key(2 * i)));
        _ = store.InKeyOrder().First();

        // An odd key is added before each page, and the key after it is removed, so the number of keys stays the same.
        for (var page = 0; page < 100; page++)
        {
            var from = page * 200;
            store.Add(new KvEntry(Key(from + 1)));
            Assert.NotNull(store.Remove(Key(from + 2)));
            Assert.Equal(
                [Key(from), Key(from + 1), Key(from + 4)],
                store.InKeyOrder(Key(from)).Take(3).Select(entry => entry.Key));
        }

        Assert.Equal(Keys, store.InKeyOrder().Count());
    }

    /// <summary>The node's loop waits for each call, so no call may resize or sort the whole store.</summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    public void No_call_takes_time_proportional_to_the_size_of_the_store(KvStoreKind kind)
    {
        const int Keys = 100_000;
        var store = New(kind);
        var entries = Enumerable.Range(0, Keys).Select(i => new KvEntry(Key(i * 7_919 % Keys))).ToArray();

        var most = entries.Max(entry => AllocatedBy(() => store.Add(entry)));
        most = Math.Max(most, AllocatedBy(() => _ = store.InKeyOrder("k5").First()));
        most = Math.Max(most, AllocatedBy(() => store.Remove(Key(7))));
        most = Math.Max(most, AllocatedBy(() => _ = store.InKeyOrder("k5").First()));

        // Measure memory, because time differs between runs. An array of all references would take 800,000 bytes.
        Assert.InRange(most, 1, 20_000);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_reader_finds_every_remaining_key_while_others_change(KvStoreKind kind)
    {
        const int Keys = 5_000;
        var store = New(kind);
        for (var i = 0; i < Keys; i++)
            store.Add(new KvEntry(Key(i)));
        var met = new List<string>();
        foreach (var entry in store.InKeyOrder())
        {
            met.Add($"{entry.Key}");
            // Every third key stays. The others are removed in another order, and new keys are added at the end.
            var step = met.Count;
            for (var i = step * 2; i < (step * 2) + 2; i++)
            {
                var number = i * 7_919 % Keys;
                if (number % 3 != 0)
                    store.Remove(Key(number));
            }

            if (step < 1_000)
                store.Add(new KvEntry(Key(Keys + step)));
        }

        Assert.Equal(met.Order(StringComparer.Ordinal).Distinct(), met);
        Assert.Empty(Enumerable.Range(0, Keys).Where(i => i % 3 == 0).Select(Key).Except(met));
    }

    [Property]
    public void The_digest_of_an_entry_depends_only_on_its_current_value(byte[][] pieces, byte[] before)
    {
        var appended = new KvEntry("key");
        appended.Put(before ?? []);
        appended.Put([]);
        foreach (var piece in pieces)
            appended.Append(piece ?? []);
        var put = new KvEntry("key");
        put.Put(pieces.SelectMany(piece => piece ?? []).ToArray());

        Assert.Equal(put.Value.ToArray(), appended.Value.ToArray());
        Assert.Equal(put.Digest, appended.Digest);
    }

    [Fact]
    public void Appending_and_putting_give_the_same_digest_at_every_length()
    {
        var appended = new KvEntry("key");
        var digests = new HashSet<ulong> { appended.Digest };
        for (var length = 1; length <= 1_600; length++)
        {
            appended.Append([(byte)length]);
            var put = new KvEntry("key");
            put.Put(appended.Value.Span);

            Assert.Equal(put.Digest, appended.Digest);
            Assert.True(digests.Add(appended.Digest));
        }
    }

    [Fact]
    public void A_returned_value_never_changes()
    {
        var entry = new KvEntry("key");
        entry.Put("one"u8);
        var put = entry.Value;
        entry.Append("two"u8);
        var appended = entry.Value;
        entry.Append("three"u8);
        entry.Put("X"u8);
        entry.Append("Y"u8);

        Assert.Equal("one", Encoding.UTF8.GetString(put.Span));
        Assert.Equal("onetwo", Encoding.UTF8.GetString(appended.Span));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(64)]
    [InlineData(1_024)]
    [InlineData(1_025)]
    [InlineData(4_096)]
    public void A_returned_value_does_not_change_when_the_key_is_overwritten(int length)
    {
        var entry = new KvEntry("key");
        byte[] first = [.. Enumerable.Repeat((byte)1, length)];
        byte[] second = [.. Enumerable.Repeat((byte)2, length)];
        entry.Put(first);
        var read = entry.Value;
        entry.Put(second);

        Assert.Equal(first, read.ToArray());
        Assert.Equal(second, entry.Value.ToArray());
    }

    [Fact]
    public void Overwriting_a_small_value_allocates_nothing()
    {
        var entry = new KvEntry("key");
        var (value, longer) = (new byte[60], new byte[64]);
        entry.Put(value);

        Assert.Equal(0, AllocatedBy(() =>
        {
            for (var i = 0; i < 1_000; i++)
                entry.Put(i % 2 == 0 ? value : longer);
        }));
    }

    [Fact]
    public void A_small_key_and_its_value_take_two_objects_which_the_account_knows()
    {
        var (key, value) = (new KvKey(new byte[26]), new byte[64]);
        var entry = new KvEntry(key);
        entry.Put(value);

        var allocated = AllocatedBy(() => (entry = new KvEntry(key)).Put(value));

        Assert.InRange(allocated, 0, 200);
        Assert.Equal(allocated, entry.ResidentBytes);
        Assert.Equal(160 + 26 + 64, entry.MemoryBytes);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2_000)]
    public void A_key_outlasts_values_of_all_lengths(int keyBytes)
    {
        var random = new Random(keyBytes);
        var key = new KvKey(Draw(keyBytes));
        var entry = new KvEntry(new KvKey(key.Span));
        var (returned, expected) = (new List<KvKey> { entry.Key }, Array.Empty<byte>());
        for (var step = 0; step < 100; step++)
        {
            var (copy, copied, digest) = (entry.Copy(space: null), expected, entry.Digest);
            var value = Draw(random.GetItems([0, 1, 8, 500, 1_023, 1_024, 3_000], 1)[0]);
            var appends = random.Next(2) == 0;
            if (appends)
                entry.Append(value);
            else
                entry.Put(value);
            expected = appends ? [.. expected, .. value] : value;
            returned.Add(entry.Key);
            returned.RemoveRange(0, Math.Max(0, returned.Count - 3));

            Assert.True(returned.TrueForAll(key.Equals));
            Assert.Equal(expected, entry.Value.ToArray());
            Assert.Equal(copied, copy.Value.ToArray());
            Assert.Equal(digest, copy.Digest);
        }

        entry.Clear(entry.Key);
        Assert.Equal(new KvEntry(key).Digest, entry.Digest);

        byte[] Draw(int length)
        {
            var bytes = new byte[length];
            random.NextBytes(bytes);
            return bytes;
        }
    }

    private static long AllocatedBy(Action action)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private static IKvStore New(KvStoreKind kind) => new KvState(new KvOptions { Store = kind }).Store;

    private static string Key(int number) => $"k{number:d5}";
}
