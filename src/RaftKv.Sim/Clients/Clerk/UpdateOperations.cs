using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Clients;

/// <summary>Reads, changes and writes a key in one call, while other operations write the same few keys.</summary>
internal static class UpdateOperations
{
    private const string Property = "a method does what it says";

    /// <summary>The new value is unique, so the model shows which value it has replaced, and how often.</summary>
    public static async Task UpdateAsync(Job job)
    {
        var key = job.Draw.Key();
        var oracle = job.Store.OracleOf(key);
        var began = oracle.Present.Revision;
        ReadOnlyMemory<byte> value = Encoding.UTF8.GetBytes(job.Draw.UniqueText());
        ReadOnlyMemory<byte>? seen = null;
        var calledAt = job.Client.Platform.Time.GetTimestamp();
        job.Announce($"update {key}");
        // The model judges the refusal of each request.
        job.MayBeRejected = true;
        try
        {
            var returned = await CallAsync(job, key, Change);
            job.Require(Same(returned, value), Property, "returns another value than it has written");
        }
        catch (ClerkException failure) when (failure is not ClerkOutcomeUnknownException)
        {
            job.Require(Writes().Count == 0, Property, "is said to have failed, but has written its value");
            var timeout = job.Connection.Options.OperationTimeout;
            var mayGiveUp = timeout > TimeSpan.Zero && job.Client.Platform.Time.GetElapsedTime(calledAt) >= timeout;
            job.Require(failure is not ClerkUnavailableException || mayGiveUp, Property, "gives up too early");
            throw;
        }

        if (oracle.IsRetired)
            return;
        var writes = Writes();
        job.Require(writes.Count > 0, Property, "has not written its value");
        // Another operation may put the key again, and keep its value.
        if (writes is not [var write, ..])
            return;
        job.Require(Same(write.Previous?.Value, seen), Property, "has replaced a value that it has not seen");
        job.Require(write.Item.Lease == (write.Previous?.Lease ?? 0), Property, "has changed the key's lease");

        List<KvEvent> Writes() => oracle.Changes(KvScan.Of(key), began + 1).Select(change => change.Event)
            .Where(change => Same(change.Item.Value, value)).ToList();

        ReadOnlyMemory<byte> Change(ReadOnlyMemory<byte>? present)
        {
            job.Require(!Same(present, value), Property, "retries although it has written its value");
            seen = present;
            return value;
        }
    }

    /// <summary>The forms for memory, arrays and text take turns.</summary>
    private static async Task<ReadOnlyMemory<byte>?> CallAsync(
        Job job, KvKey key, Func<ReadOnlyMemory<byte>?, ReadOnlyMemory<byte>> change)
    {
        return (job.Incident?.Number % 3) switch
        {
            1 => await job.Clerk.UpdateAsync(key, present => change(present).ToArray(), job.Token),
            2 => BytesOf(await job.Clerk.UpdateStringAsync(key, ChangeText, job.Token)),
            _ => await job.Clerk.UpdateAsync(key, present => change(present), job.Token),
        };

        string ChangeText(string? present) => Encoding.UTF8.GetString(change(BytesOf(present)).Span);
    }

    private static ReadOnlyMemory<byte>? BytesOf(string? text)
    {
        if (text is null)
            return null;
        return Encoding.UTF8.GetBytes(text);
    }

    private static bool Same(ReadOnlyMemory<byte>? one, ReadOnlyMemory<byte>? other) =>
        one is { } first && other is { } second ? first.Span.SequenceEqual(second.Span) : one is null && other is null;
}
