namespace RaftKv.Etcd.Calls;

/// <summary>The responses that a client needs in order to resume its stream elsewhere.</summary>
internal interface ILastResponses
{
    /// <summary>Sends them and nothing else, and then ends the call. The first reason counts.</summary>
    void Begin(EtcdException reason);
}
