using RaftKv.Client;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Client;

/// <summary>A null array stands for an absent key, and an empty value stays a value.</summary>
public sealed class NullArrayTests
{
    private static readonly byte[] _bytes = [1, 2];

    [Fact]
    public async Task An_update_deletes_for_null_and_not_for_an_empty_value()
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.Clerk;

        Assert.Equal(2, await LengthAfter(clerk.UpdateAsync("k", old => old is null ? _bytes : null)));
        Assert.Null(await LengthAfter(clerk.UpdateAsync("k", old => old is null ? _bytes : null)));
        Assert.Equal(0, await LengthAfter(clerk.UpdateAsync("k", _ => Array.Empty<byte>())));
        Assert.Null(await LengthAfter(clerk.UpdateAsync("k", _ => null)));
        Assert.Equal(0, await LengthAfter(clerk.UpdateAsync("k", _ => ReadOnlyMemory<byte>.Empty)));
        Assert.Equal(1, await LengthAfter(clerk.UpdateAsync("k", _ => new(_bytes, 0, 1))));
        Assert.Equal(1, await LengthAfter(clerk.UpdateAsync("k", old => old)));
        Assert.Null(await LengthAfter(clerk.UpdateAsync("k", _ => default)));

        async Task<int?> LengthAfter(ValueTask<ReadOnlyMemory<byte>?> update)
        {
            await update;
            return (await clerk.GetAsync("k"))?.Length;
        }
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData(new byte[0], false)]
    public async Task Only_a_null_array_matches_an_absent_key(byte[]? expected, bool matches)
    {
        await using var store = await TestStore.StartAsync();
        var clerk = store.Clerk;

        Assert.Equal(matches, (await clerk.CompareAndSwapAsync("a", expected, _bytes)).Swapped);
        Assert.Equal(matches, (await ((IClerk)clerk).CompareAndSwapAsync("b", expected, _bytes)).Swapped);
        Assert.Equal(matches, (await clerk.ExecuteAsync(KvRequest.CompareAndSwap("c", expected, _bytes))).Succeeded);
        Assert.Equal(matches, (await clerk.TransactAsync(new([new("d", expected)], [], []))).Succeeded);
    }

    [Fact]
    public void Arguments_without_a_type_keep_their_meaning()
    {
        Assert.Null(KvRequest.CompareAndSwap("k", null, _bytes).Expected);
        Assert.Null(KvRequest.CompareAndSwap("k", default, default).Expected);
        Assert.Equal(1, KvRequest.CompareAndSwap("k", new(_bytes, 0, 1), _bytes).Expected?.Length);
        Assert.Null(new KvCompare("k", null).Expected);
        Assert.Null(new KvCompare("k", default).Expected);
    }
}
