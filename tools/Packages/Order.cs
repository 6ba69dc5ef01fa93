using System.Runtime.Serialization;

namespace RaftKv.Packages;

[DataContract]
public sealed class Order
{
    [DataMember(Order = 1)]
    public string Item { get; set; } = "";
}
