using System.Runtime.ExceptionServices;
using System.Xml;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Extensions;

/// <summary>Keeps each element of a key ring under a key of its own.</summary>
/// <remarks>
/// While the store is down, each call throws. Data Protection then keeps the ring that it has, and creates no key.
/// </remarks>
internal sealed class KeyRingRepository(Func<IClerk> clerk, string prefix) : IXmlRepository
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(200);

    private volatile bool _wasEmpty;

    // Without a ring, each request would block a thread until the one before it has failed.
    private ExceptionDispatchInfo? _outage;

    public IReadOnlyCollection<XElement> GetAllElements()
    {
        List<XElement> elements = [];
        for (var from = (KvKey?)KvKey.Empty; from is not null;)
        {
            var page = Execute(KvRequest.Scan(new KvScan { Prefix = prefix, From = from })).Page!;
            elements.AddRange(page.Items.Select(Parse));
            from = page.Next;
        }

        _wasEmpty = elements.Count == 0;
        return elements;
    }

    /// <remarks>
    /// Instances that start together each create a key, and one may not read the ring again for a day. So only one of
    /// those keys is stored. Data Protection reads the ring after it has created a key, and then uses that one.
    /// </remarks>
    public void StoreElement(XElement element, string friendlyName)
    {
        var text = element.ToString(SaveOptions.DisableFormatting);
        var isFirst = _wasEmpty && IsActiveAtOnce(element);
        Execute(isFirst
            ? KvRequest.CompareAndSwap($"{prefix}first", expected: null, text)
            : KvRequest.Put($"{prefix}{Guid.NewGuid()}", text));
        _wasEmpty = false;
    }

    private static bool IsActiveAtOnce(XElement key) =>
        (DateTimeOffset?)key.Element("activationDate") <= (DateTimeOffset?)key.Element("creationDate");

    /// <summary>An element that is left out could be a revocation.</summary>
    private static XElement Parse(KvItem item)
    {
        try
        {
            return XElement.Parse(item.GetString());
        }
        catch (Exception failure) when (failure is XmlException or ArgumentException)
        {
            throw new InvalidDataException($"The key {item.Key} is no part of a key ring. Choose a prefix of its own.");
        }
    }

    private static bool IsOutage(Exception failure) => failure is ClerkException and not KvRejectedException;

    /// <summary>The host's start and its requests wait for this. A stale read could miss another's key.</summary>
    private static async Task<KvResult> ExecuteAsync(IClerk store, KvRequest request) => await (store is Clerk real
        ? real.ExecuteWithinAsync(request, real.ShortTimeout, CancellationToken.None, ReadOptions.Default)
        : store.ExecuteAsync(request));

    private KvResult Execute(KvRequest request)
    {
        Volatile.Read(ref _outage)?.Throw();
        var store = clerk();
        try
        {
            return store.Block(() => ExecuteAsync(store, request));
        }
        catch (Exception failure) when (IsOutage(failure))
        {
            if (Interlocked.Exchange(ref _outage, ExceptionDispatchInfo.Capture(failure)) is null)
                _ = Task.Run(() => AwaitStoreAsync(store));
            throw;
        }
    }

    /// <summary>It ends with any answer, or with the Clerk.</summary>
    private async Task AwaitStoreAsync(IClerk store)
    {
        while (true)
        {
            Task read = ExecuteAsync(store, KvRequest.Get($"{prefix}first"));
            await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (read.Exception?.InnerException is not { } failure || !IsOutage(failure))
                break;
            await Task.Delay(_pause);
        }

        Volatile.Write(ref _outage, null);
    }
}
