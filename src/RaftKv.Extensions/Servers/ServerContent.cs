using RaftKv.KeyValue;

namespace RaftKv.Extensions;

/// <summary>The content of a server decides which settings it accepts.</summary>
/// <param name="HasStore">Whether it has keys. A class has them, and a state machine does not.</param>
/// <param name="Class">The class; <see langword="null"/> for the store or a state machine.</param>
/// <param name="HasEtcdApi">Whether it serves etcd's API.</param>
internal sealed record ServerContent(bool HasStore, IHostedClass? Class = null, bool HasEtcdApi = false);
